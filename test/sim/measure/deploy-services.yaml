service: web
count: 10000
run: {exec: [/usr/bin/example]}
