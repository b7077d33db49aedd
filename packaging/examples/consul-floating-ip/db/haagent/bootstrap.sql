-- The agent runs this script once, when it has created the cluster.
CREATE ROLE app LOGIN PASSWORD 'change-me-app';
CREATE DATABASE app OWNER app;
