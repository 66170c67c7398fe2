SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE FUNCTION public.troupe_fence() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN
        PERFORM 1 FROM troupe_leases WHERE name = NEW.lease AND fencing = NEW.fencing FOR SHARE;
        IF NOT FOUND THEN RAISE 'troupe: the lease has a later fencing number'; END IF;
        RETURN NEW;
      END $$;
CREATE FUNCTION public.troupe_now() RETURNS bigint
    LANGUAGE sql
    AS $$SELECT (extract(epoch FROM clock_timestamp()) * 1000)::BIGINT$$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.troupe_audit (
    sequence bigint NOT NULL,
    time_ms bigint NOT NULL,
    id text NOT NULL,
    user_name text NOT NULL,
    action text NOT NULL,
    detail text NOT NULL,
    previous_hash text NOT NULL,
    hash text NOT NULL
);
CREATE TABLE public.troupe_audit_head (
    sequence bigint NOT NULL,
    hash text NOT NULL
);
CREATE TABLE public.troupe_identity (
    id text NOT NULL
);
CREATE TABLE public.troupe_leases (
    name text NOT NULL,
    owner text NOT NULL,
    fencing bigint NOT NULL,
    expires_ms bigint NOT NULL
);
CREATE TABLE public.troupe_migrations (
    version bigint NOT NULL
);
CREATE TABLE public.troupe_settings (
    name text NOT NULL,
    value bytea NOT NULL
);
CREATE TABLE public.troupe_values (
    lease text NOT NULL,
    key text NOT NULL,
    value bytea NOT NULL,
    fencing bigint NOT NULL
);
COPY public.troupe_audit (sequence, time_ms, id, user_name, action, detail, previous_hash, hash) FROM stdin;
1	1798332809253	03167395e926ad9eb559728f4986e4fe	anna	set_setting	bytes		669fc5a45d484783c319a16b50b16388fd87a3bea662569fe8bc729ebddb7318
2	1798332809381	077a9f462d6f0bcdd93d999fe99b84fb	ben	note	<b>x</b>	669fc5a45d484783c319a16b50b16388fd87a3bea662569fe8bc729ebddb7318	79677a164839542f31e8fd12cc90565d5919785e4a2419bddc4f7a01561f331b
\.
COPY public.troupe_audit_head (sequence, hash) FROM stdin;
2	79677a164839542f31e8fd12cc90565d5919785e4a2419bddc4f7a01561f331b
\.
COPY public.troupe_identity (id) FROM stdin;
a6131e61-3bdd-4036-95ae-9667d7f3a509
\.
COPY public.troupe_leases (name, owner, fencing, expires_ms) FROM stdin;
carts:alice	troupe#f049625243a08e9c	1	0
carts:bob/'; %c3%a4	troupe#f049625243a08e9c	1	0
billing		2	0
\.
COPY public.troupe_migrations (version) FROM stdin;
1
2
\.
COPY public.troupe_settings (name, value) FROM stdin;
bytes	\\x00ff0a27
\.
COPY public.troupe_values (lease, key, value, fencing) FROM stdin;
carts:alice	state	\\x0a097465612c6d696c6b2c	1
carts:bob/'; %c3%a4	state	\\x0a0400ff0a27	1
billing	last_invoice	\\x3432	1
\.
ALTER TABLE ONLY public.troupe_audit
    ADD CONSTRAINT troupe_audit_id_key UNIQUE (id);
ALTER TABLE ONLY public.troupe_audit
    ADD CONSTRAINT troupe_audit_pkey PRIMARY KEY (sequence);
ALTER TABLE ONLY public.troupe_leases
    ADD CONSTRAINT troupe_leases_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.troupe_migrations
    ADD CONSTRAINT troupe_migrations_pkey PRIMARY KEY (version);
ALTER TABLE ONLY public.troupe_settings
    ADD CONSTRAINT troupe_settings_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.troupe_values
    ADD CONSTRAINT troupe_values_pkey PRIMARY KEY (lease, key);
CREATE TRIGGER troupe_fence BEFORE INSERT OR UPDATE ON public.troupe_values FOR EACH ROW EXECUTE FUNCTION public.troupe_fence();
