# Lets `docker compose up --build` work from the root of a checkout.
name: jangada
include: [deploy/compose.yaml]
