# The shop with PostgreSQL and the console, for a developer's machine. See docs/guide/deployment.md.
name: shop

x-program: &program
  environment:
    DATABASE_URL: postgres://shop:shop@postgres:5432/shop?sslmode=disable
  volumes:
    - ./seambus.yaml:/etc/seambus/seambus.yaml:ro
  read_only: true
  cap_drop: [ALL]

services:
  postgres:
    image: postgres:17
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: shop, POSTGRES_DB: shop}
    volumes:
      - data:/var/lib/postgresql/data
      - ./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
    healthcheck:
      # Ask over TCP: while schema.sql is applied, the server already answers on its Unix socket.
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, shop]
      interval: 2s
      retries: 30

  migrate:
    <<: *program
    build: ../..
    command: [migrate, up, --config, seambus.yaml]
    depends_on:
      postgres: {condition: service_healthy}

  check:
    <<: *program
    build: ../..
    command: [check, --config, seambus.yaml]
    depends_on:
      migrate: {condition: service_completed_successfully}

  shop:
    <<: *program
    build: {context: ../.., dockerfile: examples/service/Dockerfile}
    ports: ["127.0.0.1:8080:8080"]
    stop_grace_period: 45s # the default of 10 s would kill running handlers
    depends_on:
      check: {condition: service_completed_successfully}

  console:
    <<: *program
    build: ../..
    command: [console, --config, seambus.yaml, --listen, "0.0.0.0:8085", --password-file, /run/secrets/console-users, --changers, admin]
    secrets: [console-users]
    ports: ["127.0.0.1:8085:8085"]
    stop_grace_period: 15s # running requests have 10 s
    depends_on:
      check: {condition: service_completed_successfully}

secrets:
  console-users:
    file: ./console-users # htpasswd -cB console-users admin

volumes:
  data:
