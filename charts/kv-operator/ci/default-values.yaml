# Default values.
{}
