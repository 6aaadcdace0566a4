# Expected: the data are those of the existing volume and of /srv/photos.
services:
  app: {image: "example.test/app:1", volumes: ["old:/old", "photos:/photos"]}
volumes:
  old: {external: true}
  photos: {driver_opts: {type: none, o: bind, device: /srv/photos}}
