# A group in strong mode, whose members know each other by host names.
x-member: &member
  image: ${IMAGE}
  command: --appendonly yes --requirepass secret --masterauth secret --group main a b c
  environment: {REDISCLI_AUTH: secret}

services:
  a: {<<: *member, volumes: ["data-a:/data"]}
  b: {<<: *member, volumes: ["data-b:/data"]}
  c: {<<: *member, volumes: ["data-c:/data"]}

volumes: {data-a: {}, data-b: {}, data-c: {}}
