package clientfile

import (
	"encoding/asn1"
	"errors"
	"math/big"
)

const (
	// maxIterations bounds the derivation of a key from a password, which cannot be canceled. It takes
	// seconds, and is a thousand times keytool's default.
	maxIterations = 10_000_000
	// scryptWeight converts scrypt's N*r*p to iterations, so that maxIterations allows it 160 MB.
	scryptWeight = 8
	// maxDepth exceeds the nesting of the deepest parameters, those of a key in a PKCS #12 store.
	maxDepth = 24
)

var errIterations = errors.New("it is damaged, or its encryption needs more than 10 million iterations; export it again with the default settings")

// iterations returns the cost of the most expensive key derivation in an encrypted key or a PKCS #12 store.
//
// In PBKDF2, scrypt and PKCS #12 alike, the parameters are a salt followed by integers. The search for that
// shape spares a decoder for each format.
func iterations(der []byte, depth int) (most float64) {
	var numbers []float64 // those after the latest salt
	for salted := false; len(der) > 0; {
		var element asn1.RawValue
		var err error
		if der, err = asn1.Unmarshal(der, &element); err != nil {
			break
		}
		universal := element.Class == asn1.ClassUniversal
		// Integers of more than 8 bytes are no counts. Elliptic curve parameters have them.
		if salted && universal && element.Tag == asn1.TagInteger && len(element.Bytes) <= 8 {
			numbers = append(numbers, max(1, float64(new(big.Int).SetBytes(element.Bytes).Uint64())))
			most = max(most, numbers[0])
			if len(numbers) == 3 {
				most = max(most, scryptWeight*numbers[0]*numbers[1]*numbers[2])
			}
			continue
		}
		salted, numbers = universal && element.Tag == asn1.TagOctetString, nil
		if depth < maxDepth { // also in octet strings, where PKCS #12 nests its content
			most = max(most, iterations(element.Bytes, depth+1))
		}
	}
	return most
}
