-- How the processes of a group divide its rate limit, as JSON. Each change raises revision.
CREATE TABLE seambus_rates (
	grp      text   NOT NULL,
	revision bigint NOT NULL,
	shares   text   NOT NULL,
	PRIMARY KEY (grp)
);
