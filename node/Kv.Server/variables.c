// Linked into the native program, and run before the .NET runtime starts.
//
// The settings of the garbage collector, such as DOTNET_GCHeapHardLimit, are hexadecimal numbers, and .NET's manual
// writes them with the prefix 0x. The runtime of a native program silently ignores a value with that prefix. So this
// code removes the prefix before the runtime reads the variables.

static _Bool starts_with(const char *text, const char *prefix)
{
    while (*prefix && *text == *prefix)
        text++, prefix++;
    return !*prefix;
}

__attribute__((constructor))
static void remove_hexadecimal_prefixes(int count, char **arguments, char **variables)
{
    for (; *variables; variables++)
    {
        if (!starts_with(*variables, "DOTNET_GC"))
            continue;

        char *rest = *variables;
        while (*rest && *rest != '=')
            rest++;
        if (!starts_with(rest, "=0x") && !starts_with(rest, "=0X"))
            continue;

        // This moves the digits and the final zero byte two places to the left.
        for (rest++; (rest[0] = rest[2]); rest++)
            continue;
    }
}
