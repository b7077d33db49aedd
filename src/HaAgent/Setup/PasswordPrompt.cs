using System.Text;

namespace HaAgent.Setup;

/// <summary>
/// Prompts for a password without echo. The prompt goes to standard error, because standard output may receive the
/// generated configuration.
/// </summary>
internal static class PasswordPrompt
{
    /// <returns>The password, which may be empty; null at the end of redirected input.</returns>
    public static string? Read()
    {
        Console.Error.Write("Please enter the user password:");
        var password = Console.IsInputRedirected ? Console.In.ReadLine() : ReadWithoutEcho();
        Console.Error.WriteLine();
        return password;
    }

    private static string ReadWithoutEcho()
    {
        var typed = new StringBuilder();
        while (Console.ReadKey(intercept: true) is { Key: not ConsoleKey.Enter } key)
        {
            if (key.Key == ConsoleKey.Backspace)
            {
                typed.Length = Math.Max(0, typed.Length - 1);
            }
            else if (!char.IsControl(key.KeyChar))
            {
                typed.Append(key.KeyChar);
            }
        }

        return typed.ToString();
    }
}
