# Expected: COMPOSE_PROFILES of .env switches mail on.
services:
  app: {image: "example.test/app:1"}
  mail: {image: "example.test/mail:1", profiles: [mail]}
