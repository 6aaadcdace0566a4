# Expected: as volume-shared, by volumes_from.
services:
  writer: {image: "example.test/writer:1", volumes: ["/out"]}
  reader: {image: "example.test/reader:1", volumes_from: [writer]}
