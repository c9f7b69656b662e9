package clientfile

import (
	"encoding/base64"
	"encoding/pem"
	"regexp"
	"strings"
)

// pemBlock matches a block as Kafka's DefaultSslEngineFactory does, with any whitespace between lines.
const pemBlock = `-----BEGIN ([A-Z0-9 ]+)-----([A-Za-z0-9+/=\s]*)-----END [A-Z0-9 ]+-----`

// NormalPEM restores the line breaks that Go requires in PEM blocks. Property values often have
// spaces instead.
func NormalPEM(text string) []byte {
	blocks := regexp.MustCompile(pemBlock)
	return []byte(blocks.ReplaceAllStringFunc(text, func(block string) string {
		parts := blocks.FindStringSubmatch(block)
		body, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(parts[2]), ""))
		if err != nil {
			return block
		}
		return "\n" + string(pem.EncodeToMemory(&pem.Block{Type: parts[1], Bytes: body}))
	}))
}
