using System.Globalization;
using CsCheck;

namespace HaAgent;

/// <summary>Runs property-based fuzz tests.</summary>
/// <remarks>
/// The inputs depend only on <c>HAAGENT_FUZZ_SEED</c> (default 1), so a commit cannot pass in one run and fail in the
/// next. <c>HAAGENT_FUZZ_INPUTS</c> sets the number of inputs for each property (default 150).
/// </remarks>
internal static class Fuzz
{
    private static readonly int Inputs = ReadVariable("HAAGENT_FUZZ_INPUTS", 150);
    private static readonly int Seed = ReadVariable("HAAGENT_FUZZ_SEED", 1);

    /// <summary>Calls <paramref name="property"/> with generated inputs.</summary>
    /// <exception cref="CsCheckException">
    /// The property threw. The message shows how to repeat the run, and a shrunk input.
    /// </exception>
    public static void Check<T>(Gen<T> generator, Action<T> property)
    {
        try
        {
            CheckInputs(generator, property);
        }
        catch (Exception e)
        {
            var variables = $"HAAGENT_FUZZ_SEED={Seed} HAAGENT_FUZZ_INPUTS={Inputs}";
            throw new CsCheckException($"To repeat this failure, run the test with {variables}.\n{e.Message}", e);
        }
    }

    private static void CheckInputs<T>(Gen<T> generator, Action<T> property)
    {
        var random = new PCG(1, (ulong)Seed);
        for (var i = 0; i < Inputs; i++)
        {
            var state = random.ToString();
            var input = generator.Generate(random, null, out _);
            try
            {
                property(input);
            }
            catch (Exception)
            {
                // CsCheck's Sample starts from the failing input, shrinks it, and throws with the smallest failing
                // input.
                generator.Sample(property, seed: state, iter: 1000, threads: 1);
                throw;
            }
        }
    }

    private static int ReadVariable(string name, int fallback) =>
        Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : fallback;
}
