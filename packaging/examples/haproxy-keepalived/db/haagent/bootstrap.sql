-- The agent runs this script once, when it has created the cluster.
\set password `cat /etc/haagent/app-password`
CREATE ROLE app LOGIN PASSWORD :'password';
CREATE DATABASE app OWNER app;
