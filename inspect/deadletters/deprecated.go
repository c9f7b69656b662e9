package deadletters

// Letter is [Record].
//
// Deprecated: Use [Record].
type Letter = Record
