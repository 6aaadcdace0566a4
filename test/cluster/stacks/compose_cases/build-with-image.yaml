# Expected: "my-app" is built here.
services:
  app: {build: ./app, image: my-app}
