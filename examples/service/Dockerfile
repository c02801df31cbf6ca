# The shop. The build context is the directory with go.mod. See docs/guide/deployment.md.
ARG GO_IMAGE=golang:1.26

FROM ${GO_IMAGE} AS build
# The program has all time zones, from time/tzdata. Go prefers these zone files, which may be newer.
RUN mkdir -p /out/etc/ssl/certs /out/usr/share && mkdir -m 1777 /out/tmp && \
    cp /etc/ssl/certs/ca-certificates.crt /out/etc/ssl/certs/ && cp -R /usr/share/zoneinfo /out/usr/share/
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -ldflags "-s -w" -o /out/shop ./examples/service

FROM scratch
COPY --from=build /out/ /
# Mount seambus.yaml here.
WORKDIR /etc/seambus
# Kubernetes needs a number to check runAsNonRoot.
USER 65532:65532
ENV LISTEN=:8080
EXPOSE 8080
# No shell stands between the engine and the program, so the program gets SIGTERM.
ENTRYPOINT ["/shop"]
