cdiVersion: 0.7.0
kind: vendor.com/gpu
devices:
- name: "0"
  containerEdits:
    deviceNodes: [{path: /dev/gpu0, hostPath: /dev/zero, type: c, major: 1, minor: 5, fileMode: 438, permissions: rw, uid: 1, gid: 2}]
    additionalGids: [44]
containerEdits:
  env: [A=b]
  mounts: [{hostPath: /a, containerPath: /b, type: bind, options: [ro, bind]}]
  hooks: [{hookName: createContainer, path: /bin/true, args: ["true"], env: [A=b], timeout: 5}]
