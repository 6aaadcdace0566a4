flags:
- {name: a, value: false, rollout: {value: true, steps: [5%, 100%], for: 1m, reports: 3}}
- {name: b, type: float, value: 0.5, rules: [{users: [u1], services: [web], hosts: [h1], share: 10%, from: 2026-12-24, value: 2}]}
- {name: c, value: {a: [1]}, experiment: {values: [{}, [x]], share: 20%}}
