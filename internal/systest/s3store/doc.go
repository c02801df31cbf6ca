// Package s3store tests the payload store on the S3-compatible server of scripts/services.
package s3store
