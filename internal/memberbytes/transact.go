package memberbytes

// TransactSuffix follows a group's ID in the ID of the group that holds the offsets of its transactions.
const TransactSuffix = ".transact"
