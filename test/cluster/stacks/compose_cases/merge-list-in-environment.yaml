# Expected: app has A=1, B=2 and C=3.
x-a: &a {A: "1"}
x-b: &b {B: "2"}
services:
  app:
    image: example.test/app:1
    environment:
      <<: [*a, *b]
      C: "3"
