# Expected: what writer puts into /out, reader sees in /srv.
services:
  writer: {image: "example.test/writer:1", volumes: ["files:/out"]}
  reader: {image: "example.test/reader:1", volumes: ["files:/srv:ro"]}
volumes: {files: }
