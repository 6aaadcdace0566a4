service: api
run: {exec: [api]}
env: {MODE: plain}
secrets: {PW: db-password, KEY_FILE: {file: tls-key}}
