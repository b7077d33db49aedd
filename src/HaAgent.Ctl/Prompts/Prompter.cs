using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Interaction;

namespace HaAgent.Ctl.Prompts;

/// <summary>
/// Prompts the operator for input. As in <c>patronictl</c>, prompts go to stdout even if stdout is not a terminal.
/// </summary>
internal sealed class Prompter(Terminal terminal, CancellationToken cancellationToken)
{
    /// <summary>Prompts for a value.</summary>
    /// <param name="defaultValue">
    /// The value to return if the input is empty. The prompt shows the default, even an empty one. Null means that
    /// there is no default, so the prompt is repeated until the operator enters a value.
    /// </param>
    public async Task<string> AskAsync(string text, string? defaultValue)
    {
        while (true)
        {
            var answer = await ReadAnswerAsync(defaultValue is null ? $"{text}: " : $"{text} [{defaultValue}]: ");
            if (answer.Length > 0)
            {
                return answer;
            }

            if (defaultValue is not null)
            {
                return defaultValue;
            }
        }
    }

    /// <summary>Prompts for a value without echoing it. Repeats the prompt until the operator enters a value.</summary>
    public async Task<string> AskSecretAsync(string text)
    {
        while (true)
        {
            await WritePromptAsync($"{text}: ");
            var answer = await terminal.ReadSecretAsync(cancellationToken) ?? throw new AbortedException();
            terminal.WriteLine(""); // the newline that the operator typed was not echoed
            if (answer.Length > 0)
            {
                return answer;
            }
        }
    }

    /// <summary>Asks a yes/no question. The default is no.</summary>
    public async Task<bool> ConfirmAsync(string text)
    {
        while (true)
        {
            var answer = await ReadAnswerAsync($"{text} [y/N]: ");
            switch (answer.Trim().ToLowerInvariant())
            {
                case "y" or "yes":
                    return true;
                case "n" or "no" or "":
                    return false;
                default:
                    terminal.WriteLine("Error: invalid input");
                    break;
            }
        }
    }

    private async Task<string> ReadAnswerAsync(string question)
    {
        await WritePromptAsync(question);
        return await terminal.ReadLineAsync(cancellationToken) ?? throw new AbortedException();
    }

    private async Task WritePromptAsync(string question)
    {
        await terminal.Out.WriteAsync(question);
        await terminal.Out.FlushAsync(cancellationToken);
    }
}
