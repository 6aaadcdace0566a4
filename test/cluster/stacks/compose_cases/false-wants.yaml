# Expected: db uses no other service.
services:
  db: {image: "example.test/db:1", environment: {DATABASE: shop}}
  shop: {image: "example.test/shop:1", depends_on: [db]}
