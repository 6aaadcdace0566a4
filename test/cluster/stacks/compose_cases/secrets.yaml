# Expected: /run/secrets/word and /etc/app.conf are there.
services:
  db:
    image: example.test/db:1
    environment: {PASSWORD_FILE: /run/secrets/word}
    secrets: [word]
    configs: [{source: conf, target: /etc/app.conf}]
secrets: {word: {file: ./secrets.txt}}
configs: {conf: {content: "level = 3\n"}}
