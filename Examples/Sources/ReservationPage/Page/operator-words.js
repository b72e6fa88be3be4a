// What the operator's page says. Sentences about refusals come from the service, in the same language.
import { language } from './words.js';

const english = {
  eyebrow: 'Reservations', connecting: 'Connecting', live: 'Live', lost: 'No connection, trying again',
  sold: 'sold', held: 'held', available: 'available', strategy: 'Strategy', again: 'Again',
  operatorTitle: 'Operator', tokenTitle: 'Operator sign-in', token: 'Token', enter: 'Enter', figures: 'Figures',
  tokenHelp: 'The service prints the operator’s token when it starts, or was given one with --admin-token.',
  wrongToken: 'This token is wrong. Use the one that the service printed.', noAdmin: 'Administration is off: start the service with --admin-token.',
  invariants: 'invariants', allHold: 'None broken', audit: 'Audit now', auditNote: 'An audit slows a sale down.',
  staleFences: 'stale fences refused', retries: 'retries', listeners: 'open pages', items: 'Items', item: 'Item',
  stock: 'Sold, held, available', refused: 'Refused', stale: 'Stale',
  rush: 'Load test', rushHelp: 'Virtual buyers who all want the same item, over HTTP. Whatever the strategy, nothing may be oversold.',
  units: 'Units', buyers: 'Buyers', seconds: 'Seconds', startRush: 'Start the load test',
  rushDone: 'Done.',
  sale: 'Sale', closed: 'Closed', close: 'Close', reopen: 'Reopen', closeItem: 'Close the sale', reopenItem: 'Reopen the sale',
  closeHelp: 'It is offered no more. What buyers hold can still be confirmed, and what is sold stays sold.',
  reopenHelp: 'It is offered again at once.',
  reservations: 'Reservations', number: 'Number', holder: 'Holder', reference: 'Reference', state: 'State', any: 'Any',
  search: 'Search', clear: 'Clear', export: 'Export as CSV', newer: 'Newer', older: 'Older',
  nothingFound: 'No reservation matches. A number, holder or reference must be given in full.',
  replaces: 'Replaces', replacedBy: 'Replaced by', changed: 'Changed',
  cancel: 'Cancel', cancelHold: 'Cancel the hold', cancelHelp: 'The buyer loses it, and others can have it at once.',
  giveBack: 'Return', giveBackUnits: 'Return to stock',
  giveBackHelp: 'Say how many go back on sale. What the buyer keeps gets a new number. No payment is refunded here.',
  nothingChosen: 'Choose at least one to return.', reason: 'Reason, for the ledger', back: 'Back',
  noReason: 'Give a reason.', longReason: 'The reason is too long: at most 200 Latin letters, or 66 Korean ones.',
  noAnswer: 'The service did not answer. Try again: nothing is done twice.',
};

/** @type {typeof english} */
const korean = {
  eyebrow: '예약', connecting: '연결 중', live: '실시간', lost: '연결이 끊겨 다시 시도하고 있습니다',
  sold: '판매됨', held: '예약 중', available: '남음', strategy: '전략', again: '재시도',
  operatorTitle: '운영', tokenTitle: '운영자 확인', token: '토큰', enter: '들어가기', figures: '지표',
  tokenHelp: '운영자 토큰은 서비스를 시작할 때 표시되거나 --admin-token으로 정한 값입니다.',
  wrongToken: '토큰이 다릅니다. 서비스가 표시한 값을 확인해 주세요.', noAdmin: '운영 기능이 꺼져 있습니다. --admin-token과 함께 시작해 주세요.',
  invariants: '불변 조건', allHold: '모두 정상', audit: '지금 점검', auditNote: '점검하는 동안 판매가 느려집니다.',
  staleFences: '거부된 오래된 펜스', retries: '다시 시도한 요청', listeners: '보고 있는 페이지', items: '상품', item: '상품',
  stock: '판매, 예약 중, 남음', refused: '거절', stale: '펜스',
  rush: '동시 접속 시연', rushHelp: '가상 구매자들이 같은 상품을 HTTP로 동시에 요청합니다. 어떤 전략에서도 초과 판매는 없어야 합니다.',
  units: '수량', buyers: '구매자', seconds: '초', startRush: '시연 시작',
  rushDone: '끝났습니다.',
  sale: '판매', closed: '판매 중지됨', close: '중지', reopen: '재개', closeItem: '판매 중지', reopenItem: '판매 재개',
  closeHelp: '새 예약을 받지 않습니다. 이미 맡아 둔 예약은 확정할 수 있고, 판매된 예약은 그대로 유지됩니다.',
  reopenHelp: '바로 다시 판매됩니다.',
  reservations: '예약 내역', number: '예약 번호', holder: '예약자', reference: '참조 번호', state: '상태', any: '전체',
  search: '검색', clear: '초기화', export: 'CSV로 내보내기', newer: '이전', older: '다음',
  nothingFound: '조건에 맞는 예약이 없습니다. 예약 번호, 예약자, 참조 번호는 전체를 입력해 주세요.',
  replaces: '변경 전', replacedBy: '변경 후', changed: '변경됨',
  cancel: '취소', cancelHold: '예약 취소', cancelHelp: '예약이 풀리고 다른 구매자가 바로 예약할 수 있습니다.',
  giveBack: '반품', giveBackUnits: '반품 처리',
  giveBackHelp: '반품할 수량을 입력해 주세요. 남는 수량에는 새 예약 번호가 붙습니다. 환불은 여기서 처리되지 않습니다.',
  nothingChosen: '반품할 수량을 하나 이상 입력해 주세요.', reason: '사유 (원장에 기록됩니다)', back: '돌아가기',
  noReason: '사유를 입력해 주세요.', longReason: '사유가 너무 깁니다. 한글 66자, 영문 200자까지 입력할 수 있습니다.',
  noAnswer: '서비스가 응답하지 않습니다. 다시 시도해도 두 번 처리되지 않습니다.',
};

export const t = language === 'ko' ? korean : english;

/**
 * Sentences around values.
 * @type {Record<string, (...values: any[]) => string>}
 */
export const phrase = language === 'ko'
  ? {
    broken: n => `${n}건 위반`,
    checked: (b, r, at) => `${at} 불변 조건: 버킷 ${b}개, 예약 ${r}건 검사`,
    stockText: (s, h, a) => `판매 ${s}, 예약 중 ${h}, 남음 ${a}`,
    rushRunning: r => `${r.elapsedSeconds}초: 구매자 ${r.buyers}명 중 ${r.arrived}명 도착, 확정 ${r.confirmed}, 매진 안내 ${r.soldOut}, 대기 ${r.waiting}`,
    rushFailed: r => `시연 실패: ${r}`,
    lag: seconds => seconds > 0 ? `대기열, 가장 오래 기다린 시간 ${seconds}초` : '대기열에서 기다리는 요청',
    shown: (first, last) => `최신순 ${first}~${last}번째`,
    cancelled: id => `예약을 취소했습니다: ${id}`,
    returned: id => `반품했습니다: ${id}`,
    partlyReturned: id => `일부를 반품했습니다. 남은 예약의 번호: ${id}`,
  }
  : {
    broken: n => `${n} broken`,
    checked: (b, r, at) => `invariants at ${at}; ${b} buckets, ${r} reservations`,
    stockText: (s, h, a) => `${s} sold, ${h} held, ${a} available`,
    rushRunning: r => `${r.elapsedSeconds} s: ${r.arrived} of ${r.buyers} buyers came, ${r.confirmed} confirmed, ${r.soldOut} sold out, ${r.waiting} waiting`,
    rushFailed: r => `The load test failed: ${r}`,
    lag: seconds => seconds > 0 ? `wait in lines, the first for ${seconds} s` : 'wait in lines',
    shown: (first, last) => `${first} to ${last}, newest first`,
    cancelled: id => `Cancelled: ${id}`,
    returned: id => `Returned: ${id}`,
    partlyReturned: id => `A part was returned. The rest has the number ${id}`,
  };

/** @type {Record<string, string>} */
export const states = language === 'ko'
  ? { held: '예약 중', confirmed: '확정됨', cancelled: '취소됨', expired: '만료됨', returned: '반품됨' }
  : { held: 'Held', confirmed: 'Confirmed', cancelled: 'Cancelled', expired: 'Expired', returned: 'Returned' };

/** The figures of a load test. */
export const results = language === 'ko'
  ? {
    oversell: '초과 판매', lost: '유실', duplicates: '중복', findings: '불변 조건 위반', confirmed: '확정',
    onSale: '판매 수량', soldOut: '매진 안내', gaveUp: '포기', retries: '재시도',
    acceptedP99: '승인 p99, ms', rejectedP99: '거절 p99, ms',
  }
  : {
    oversell: 'oversell', lost: 'lost', duplicates: 'duplicates', findings: 'invariants broken', confirmed: 'confirmed',
    onSale: 'on sale', soldOut: 'refused as sold out', gaveUp: 'gave up', retries: 'retries',
    acceptedP99: 'accept p99, ms', rejectedP99: 'reject p99, ms',
  };

/** Puts the words into the page. */
export function translate() {
  document.documentElement.lang = language;
  for (const [name, text] of Object.entries(t)) {
    for (const element of document.querySelectorAll(`[data-t="${name}"]`)) element.textContent = text;
    for (const element of document.querySelectorAll(`[data-label="${name}"]`)) element.setAttribute('aria-label', text);
  }
}
