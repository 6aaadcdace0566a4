# Expected: see `docker-compose config`: escapes, a value of two lines, a name with a dot or hyphen, KEY: VALUE, and a variable of the same file.
services:
  app: {image: "example.test/app:1", env_file: app.env}
