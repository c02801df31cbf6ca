package mskiam

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
)

func TestMSKGetsASignedToken(t *testing.T) {
	t.Parallel()
	sign := signWith(&aws.Config{Credentials: credentials.NewStaticCredentialsProvider("FAKEID", "fake", "")})
	token, err := sign(t.Context(), "eu-west-1")
	if err != nil {
		t.Fatal(err)
	}
	signed, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || !strings.Contains(string(signed), "FAKEID") || !strings.Contains(string(signed), "eu-west-1%2Fkafka-cluster") {
		t.Errorf("token %s, %v", signed, err)
	}
	for region, want := range map[string]string{"": "no region", "eu-west-1": "no credentials"} {
		if _, err := signWith(&aws.Config{})(t.Context(), region); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
