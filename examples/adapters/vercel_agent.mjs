// An agent of the Vercel AI SDK that remembers. Its model is scripted, and shows what it was told.
// Install the packages `ai` and `memql-client` (docs/reference/typescript.md), then: node vercel_agent.mjs

import { generateText, wrapLanguageModel } from "ai";
import { MockLanguageModelV3 } from "ai/test";
import { open } from "memql-client";
import { memoryMiddleware } from "memql-client/vercel";

const base = new MockLanguageModelV3({
  async doGenerate({ prompt }) {
    console.log(`The model is told:\n${prompt.at(-1).content.map(({ text }) => text).join("")}`);
    const usage = { inputTokens: {}, outputTokens: {} };
    return { content: [{ type: "text", text: "Noted." }], finishReason: { unified: "stop" }, usage, warnings: [] };
  },
});

const db = await open();
const ann = db.user("ann", { name: "Ann" });
for (const [conversation, prompt] of [
  ["monday", "I am allergic to peanuts."],
  ["friday", "What should I cook?"],
]) {
  const model = wrapLanguageModel({ model: base, middleware: memoryMiddleware(ann, { conversation }) });
  await generateText({ model, prompt });
}
await db.close();
