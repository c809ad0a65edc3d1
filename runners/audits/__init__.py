"""Privacy audits: membership inference and other attacks on the rows that players published."""
