-- The agent runs this script when it has created the cluster. After a restore, the role and the database already exist.
SELECT NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'app') AS is_new \gset
\if :is_new
\set password `cat /etc/haagent/app-password`
CREATE ROLE app LOGIN PASSWORD :'password';
CREATE DATABASE app OWNER app;
\endif
