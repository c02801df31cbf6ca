CREATE TABLE orders (id text PRIMARY KEY, cents bigint NOT NULL);
CREATE TABLE invoices (order_id text NOT NULL, cents bigint NOT NULL);
