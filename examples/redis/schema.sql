CREATE TABLE orders (id text PRIMARY KEY);
CREATE TABLE invoices (order_id text NOT NULL);
