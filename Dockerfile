# The command seambus. See docs/guide/deployment.md.
ARG GO_IMAGE=golang:1.26

FROM ${GO_IMAGE} AS build
# The program has all time zones, from time/tzdata. Go prefers these zone files, which may be newer.
RUN mkdir -p /out/etc/ssl/certs /out/usr/share && mkdir -m 1777 /out/tmp && \
    cp /etc/ssl/certs/ca-certificates.crt /out/etc/ssl/certs/ && cp -R /usr/share/zoneinfo /out/usr/share/
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# The build context has no .git, so Go cannot find these two itself.
ARG VERSION
ARG COMMIT
RUN cli=github.com/seambus/seambus/cmd/cli && \
    CGO_ENABLED=0 go build -ldflags "-s -w -X $cli.linkedVersion=$VERSION -X $cli.linkedCommit=$COMMIT" -o /out/seambus ./cmd/seambus

FROM scratch
COPY --from=build /out/ /
# Mount seambus.yaml here.
WORKDIR /etc/seambus
# Kubernetes needs a number to check runAsNonRoot.
USER 65532:65532
ENTRYPOINT ["/seambus"]
