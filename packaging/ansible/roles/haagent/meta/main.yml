---
galaxy_info:
  author: The HaAgent authors
  description: Deploys and maintains a highly available PostgreSQL cluster with HaAgent.
  license: MIT
  min_ansible_version: "2.15"
  platforms: [{name: Debian}, {name: Ubuntu}, {name: EL}]
