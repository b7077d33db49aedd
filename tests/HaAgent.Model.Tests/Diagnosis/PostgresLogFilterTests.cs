using System.Text.Json.Nodes;
using HaAgent.Model.Diagnosis;

namespace HaAgent.Model.Tests.Diagnosis;

public class PostgresLogFilterTests
{
    private const string Time = "2027-01-08 12:00:00.123 UTC";
    private const string Prefix = $"{Time} [7] ";

    [Theory]
    [InlineData("LOG:  card hunter2", "LOG:  <masked>")]
    [InlineData("ERROR:  card hunter2", "ERROR:  <masked>")]
    [InlineData("ERROR:  HUNT2: card", "ERROR:  <masked>")]
    [InlineData("WARNING:  4111111111111111", "WARNING:  <masked>")]
    [InlineData("LOG:  FATAL:  hunter2\n\tLOG:  hunter2\nhunter2", "LOG:  <masked>")]
    [InlineData("LOG:  shutting down hunter2", "LOG:  shutting down <masked>")]
    [InlineData("LOG:  redo starts at 4111111111111111", "LOG:  <masked>")]
    [InlineData("hunter2@hunter2 LOG:  shutting down", "LOG:  shutting down")]
    [InlineData("FATAL:  role \"hunter2\" does not exist", "FATAL:  role <masked> does not exist")]
    [InlineData("LOG:  duration: 1.5 ms  execute hunter2: SELECT 1", "LOG:  duration: 1.5 ms <masked>")]
    [InlineData("ERROR:  2 invalid pages among blocks 1..2", "ERROR:  2 invalid pages among blocks <masked>")]
    [InlineData("ERROR:  could not read blocks 1..2 in file", "ERROR:  could not read blocks <masked>")]
    [InlineData("LOG:  checkpoint complete: time: wrote 3 buffers", "LOG:  checkpoint complete: <masked>")]
    [InlineData("LOG:  00000: redo starts at 0/3000028", "LOG:  redo starts at 0/3000028")]
    [InlineData(
        "LOG:  server process (PID 42) was terminated by signal 9: Killed",
        "LOG:  server process (PID 42) was terminated by signal 9: <masked>"
    )]
    [InlineData(
        "PANIC:  could not write to file \"hunter2\": No space left on device",
        "PANIC:  could not write to file <masked>: No space left on device"
    )]
    public void KeepsOnlyTheServersOwnText(string message, string expected) =>
        Assert.Equal($"{Prefix}{expected}\n", new SecretRedactor().RedactPostgresLog(Prefix + message));

    [Theory]
    [InlineData("STATEMENT")]
    [InlineData("DETAIL")]
    [InlineData("CONTEXT")]
    [InlineData("HINT")]
    [InlineData("NOTICE")]
    public void OmitsTheOtherPartsOfAMessage(string label) =>
        Assert.Empty(new SecretRedactor().RedactPostgresLog($"{Prefix}{label}:  LOG:  shutting down"));

    [Theory]
    [InlineData(
        $""""{Time},"app","db",7,"[local]",1.7,1,"DO",{Time},3/4,0,FATAL,28000,"role ""x"" does not exist","hunter2",,"hunter2",,0""""
    )]
    [InlineData(
        $$"""{"timestamp":"{{Time}}","user":"hunter2","pid":7,"error_severity":"FATAL","state_code":"28000","message":"role \"x\" does not exist","detail":"hunter2"}"""
    )]
    public void ReadsCsvAndJson(string line) =>
        Assert.Equal($"{Prefix}FATAL:  role <masked> does not exist\n", new SecretRedactor().RedactPostgresLog(line));

    [Theory]
    [InlineData(
        "the server exited during startup: ",
        $"hunter2'\n{Prefix}hunter2 LOG:  hunter2",
        $"{Prefix}LOG:  <masked>"
    )]
    [InlineData("it was stopped. From /a b.log:\n", $"{Prefix}hunter2 LOG:  PANIC: hunter2", $"{Prefix}LOG:  <masked>")]
    [InlineData("psql: ", "ERROR:  hunter2\nDETAIL:  hunter2\nhunter2", "ERROR:  <masked>")]
    public void FiltersWhatTheAgentQuotes(string own, string quoted, string expected)
    {
        var redactor = new SecretRedactor();

        Assert.Equal(own + expected, redactor.RedactMessage(own + quoted));
        Assert.Equal(own + expected, (string?)redactor.RedactJson(JsonValue.Create(own + quoted)));
    }
}
