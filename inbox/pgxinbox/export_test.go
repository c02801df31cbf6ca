package pgxinbox

var ErrNotYours = errNotYours
