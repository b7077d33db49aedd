---
namespace: haagent
name: cluster
# "./build.sh package" sets the version of the bundled packages.
version: 1.0.0-rc
readme: README.md
authors: [The HaAgent authors]
description: Deploys and maintains a highly available PostgreSQL cluster with HaAgent.
license: [MIT]
tags: [database, linux, postgresql]
