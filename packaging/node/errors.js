class SeawallError extends Error {
  name = "SeawallError";
}

class VerdictError extends Error {
  name = "VerdictError";
}

module.exports = { SeawallError, VerdictError };
